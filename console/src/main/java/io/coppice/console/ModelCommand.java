package io.coppice.console;

import picocli.CommandLine.Command;

/** {@code coppice model}: models in files. */
@Command(
    name = "model",
    mixinStandardHelpOptions = true,
    subcommands = {ModelCheckCommand.class, ModelExportCommand.class})
final class ModelCommand {}
