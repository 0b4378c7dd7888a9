package clinic;

import com.google.common.base.Splitter;
import io.coppice.inference.Model;
import io.coppice.inference.Prediction;
import io.coppice.partner.Approver;
import io.coppice.partner.PartnerNode;
import io.coppice.partner.Question;
import io.coppice.partner.TerminalApprover;
import java.io.InputStreamReader;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/**
 * Takes part in a run, and asks its model about one patient. The arguments are an invitation, a
 * table, the run, and a row with all its columns, such as {@code age=61,smoker=never}.
 */
final class Clinic {

  private final Approver owner =
      new TerminalApprover(new InputStreamReader(System.in), new PrintWriter(System.out, true));

  void main(String[] arguments) throws InterruptedException {
    Path invitation = Path.of(arguments[0]);
    Path patients = Path.of(arguments[1]);
    String run = arguments[2];
    Map<String, String> row = Splitter.on(',').withKeyValueSeparator('=').split(arguments[3]);

    try (PartnerNode node =
            PartnerNode.builder(invitation, Path.of("clinic"))
                .data(patients)
                .approver(this::ask)
                .listener(event -> IO.println(event.text()))
                .start();
        Model model = Model.open(node.awaitModel(run))) {
      Prediction prediction = model.predict(row);
      IO.println("Predicted: " + prediction.label() + " " + prediction.probabilities());
      prediction.warnings().forEach(IO::println);
    }
  }

  /**
   * A program can know some answers. The others need a person, above all the comparison of keys.
   */
  private Optional<Boolean> ask(Question question) {
    if (question instanceof Question.Noise) {
      return Optional.of(true); // the rows are about patients
    }
    return owner.approve(question);
  }
}
