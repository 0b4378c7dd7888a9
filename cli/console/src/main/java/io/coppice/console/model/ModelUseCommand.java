package io.coppice.console.model;

import io.coppice.common.user.UserError;
import io.coppice.console.common.Subcommand;
import io.coppice.partner.card.ModelCard;
import io.coppice.partner.models.ModelStore;
import java.nio.file.Path;
import java.time.Instant;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code coppice model use}. */
@Command(name = "use", mixinStandardHelpOptions = true)
final class ModelUseCommand extends Subcommand {

  @Parameters(paramLabel = "RUN")
  private String name;

  @Override
  protected void execute() throws Exception {
    ModelStore store =
        ModelStore.near(Path.of(""))
            .orElseThrow(
                () ->
                    UserError.badInput(
                        "No partner is here; change into the directory of 'coppice join'."));
    boolean acceptsRows =
        store.use(
            name.equals("previous")
                ? store
                    .before(store.current())
                    .findFirst()
                    .orElseThrow(
                        () -> UserError.failed("You have no model before %s.", store.current()))
                : name);
    out.printf(
        "The current model is %s. It stays the base of any personal model, until a later run of its series replaces it.%n",
        store.current());
    if (acceptsRows) {
      out.println(
          "This also accepts the changed rows that 'coppice join' has warned of, so it personalises the model with them.");
    }
    ModelCard.read(store.file(store.current())).notes(Instant.now()).forEach(out::println);
  }
}
