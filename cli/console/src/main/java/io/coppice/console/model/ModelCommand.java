package io.coppice.console.model;

import picocli.CommandLine.Command;

/** {@code coppice model}: models in files. */
@Command(
    name = "model",
    mixinStandardHelpOptions = true,
    subcommands = {
      ModelCheckCommand.class,
      ModelExportCommand.class,
      ModelUseCommand.class,
      WarmStartCommand.class
    })
public final class ModelCommand {}
