package io.coppice.console.audit;

import picocli.CommandLine.Command;

/** {@code coppice audit}: what the log proves. */
@Command(
    name = "audit",
    mixinStandardHelpOptions = true,
    subcommands = {AuditVerifyCommand.class, AuditExplainCommand.class, AuditExportCommand.class})
public final class AuditCommand {}
