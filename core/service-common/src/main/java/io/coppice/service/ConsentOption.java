package io.coppice.service;

import io.coppice.run.settings.Consent;
import io.coppice.run.user.UserError;
import picocli.CommandLine.Option;

/** Which definition the owner of an agent or keeper has agreed to. */
public final class ConsentOption {

  @Option(names = "--definition", paramLabel = "DIGEST")
  private String definition;

  /**
   * @throws UserError if this is no digest
   */
  public Consent read() {
    return definition == null
        ? Consent.ANY
        : UserError.reading("--definition", () -> Consent.to(definition));
  }
}
