package io.coppice.run.settings;

import static java.util.stream.Collectors.joining;

import io.coppice.run.SettingType;
import io.coppice.schemas.Partner;
import io.coppice.schemas.TrustedKey;
import io.coppice.schemas.keys.KeyFileException;
import io.coppice.schemas.keys.TrustedKeysFile;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Reads the settings {@code agents.trusted-keys} and {@code privacy.partners}: a file, or lines of
 * name and public key.
 */
final class TrustedKeys {

  /** Matches a file name. A list of keys differs from it by its spaces or brackets. */
  private static final String FILE = "([^\\s\\[]+)";

  static final SettingType<List<TrustedKey>> TYPE =
      SettingType.<List<TrustedKey>>of(
              "a file, or a list of agent ids, each with its public key",
              TrustedKeys::read,
              keys -> keys.size() + " keys")
          .orFile(FILE);

  static final SettingType<List<Partner>> PARTNERS =
      SettingType.<List<Partner>>of(
              "a file, or a list of partners, each with its public key",
              text ->
                  read(text).stream()
                      .map(partner -> new Partner(partner.getAgentId(), partner.getPublicKey()))
                      .toList(),
              partners -> partners.stream().map(Partner::getName).collect(joining(", ")))
          .orFile(FILE);

  private TrustedKeys() {}

  private static List<TrustedKey> read(String text) {
    if (!text.contains("\n") && !text.contains(" ")) {
      return TrustedKeysFile.read(Path.of(text));
    }
    Map<String, TrustedKey> keys = new TreeMap<>();
    for (String line : text.split("\n")) {
      TrustedKey key = TrustedKeysFile.parse("", line);
      if (keys.put(key.getAgentId(), key) != null) {
        throw new KeyFileException("Agent " + key.getAgentId() + " has two keys.");
      }
    }
    return List.copyOf(keys.values());
  }
}
