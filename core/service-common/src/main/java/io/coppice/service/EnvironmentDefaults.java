package io.coppice.service;

import java.lang.reflect.Field;
import java.util.Locale;
import picocli.CommandLine.IDefaultValueProvider;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.OptionSpec;

/**
 * Reads options of programs from the environment: {@code --key-file} of an agent from
 * COPPICE_AGENT_KEY_FILE. Names of options that all programs have, and of the aggregator's, have no
 * program in them: COPPICE_HTTP_PORT.
 */
final class EnvironmentDefaults implements IDefaultValueProvider {

  @Override
  public String defaultValue(ArgSpec argument) {
    boolean isOurs =
        argument instanceof OptionSpec option && !option.usageHelp() && !option.versionHelp();
    if (!isOurs || argument.group() != null) { // BrokerOptions reads those of the cluster
      return null;
    }
    Class<?> declared = ((Field) argument.userObject()).getDeclaringClass();
    String program = argument.command().name().replace("-service", "");
    boolean isNamed =
        declared.getPackage() != getClass().getPackage() && !program.equals("aggregator");
    String option = ((OptionSpec) argument).longestName().substring(2);
    String variable = "COPPICE_" + (isNamed ? program + "_" : "") + option;
    return BrokerOptions.value(null, variable.replace('-', '_').toUpperCase(Locale.ROOT))
        .orElse(null);
  }
}
