package io.coppice.system;

import static org.assertj.core.api.Assertions.assertThat;

import io.coppice.agent.SharedDevice;
import io.coppice.consent.LocalDataSource;
import io.coppice.consent.Notifier;
import io.coppice.consent.PartnerHome;
import io.coppice.partner.models.ModelCollector;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** With sigmoids, a model cannot be blended, so a partner trains its network alone. */
@Tag("modes")
class TrainingAloneTest extends CoalitionStory {

  private ModelCollector models;

  @Test
  void itGivesWayToALaterModelAndThenStartsAgain() throws Exception {
    write(operator.file("test.csv"), FirstModelTest.HEAD, FirstModelTest.patients(9));
    startHost();
    found(FirstModelTest.HEAD, FirstModelTest::patients, "north", "east", "west");
    start("--run first --rounds 4 --set model.loss=bce --data " + operator.file("test.csv"));
    awaitEnd("first");
    Machine hospital = joins.keySet().iterator().next();
    joins.get(hospital).await("Against alone");
    joins.values().forEach(Machine.Command::kill);
    PartnerHome home = homeOf(hospital);
    for (String name : List.of("current", "models", "models.txt", "bases", "series")) {
      Files.move(home.file(name), hospital.file(name));
    }

    List<String> said = new ArrayList<>();
    Notifier say =
        line -> {
          said.add(line.text());
          if (line.text().contains("is now the common model")) {
            models.onRuns(Set.of("first", "later"), Set.of());
          }
        };
    LocalDataSource data = new LocalDataSource(home, hospital.file("patients.csv"), say);
    models = new ModelCollector(home, openLog(), new SharedDevice(1), data, say);
    models.computeNext();
    assertThat(home.file("current/model.onnx")).exists();
    assertThat(said).noneMatch(line -> line.contains("Against alone"));

    models.computeNext();
    models.computeNext();
    assertThat(said).filteredOn(line -> line.contains("Against alone")).hasSize(1);
    assertThat(home.file("current/model.onnx.card.json")).content().contains("Against alone");
  }
}
