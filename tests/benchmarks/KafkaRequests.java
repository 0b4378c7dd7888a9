import com.sun.tools.attach.VirtualMachine;
import javax.management.ObjectName;
import javax.management.remote.JMXConnectorFactory;
import javax.management.remote.JMXServiceURL;

/** Takes the process id of a broker. For each line of input, prints its requests so far by kind. */
void main(String[] arguments) throws Exception {
  String address = VirtualMachine.attach(arguments[0]).startLocalManagementAgent();
  var broker = JMXConnectorFactory.connect(new JMXServiceURL(address)).getMBeanServerConnection();
  var meters = new ObjectName("kafka.network:type=RequestMetrics,name=RequestsPerSec,*");
  while (IO.readln() != null) {
    Map<String, Long> counts = new TreeMap<>();
    for (ObjectName meter : broker.queryNames(meters, null)) {
      long count = (Long) broker.getAttribute(meter, "Count");
      counts.merge(meter.getKeyProperty("request"), count, Long::sum);
    }
    counts.keySet().removeAll(Set.of("FetchConsumer", "FetchFollower")); // "Fetch" has them, too
    IO.println(counts);
  }
}
