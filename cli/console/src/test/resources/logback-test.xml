<configuration>
  <appender name="console" class="ch.qos.logback.core.ConsoleAppender">
    <encoder>
      <pattern>%d{HH:mm:ss.SSS} %-5level %logger{20} - %msg%n</pattern>
    </encoder>
  </appender>
  <!-- Brokers complain when Streams starts a changelog again, which is harmless. -->
  <logger name="kafka.server.ReplicaManager" level="OFF"/>
  <!-- Tests provoke these failures. -->
  <logger name="io.coppice.console.Coppice" level="OFF"/>
  <root level="ERROR">
    <appender-ref ref="console"/>
  </root>
</configuration>
