package io.coppice.partner;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import io.coppice.consent.PartnerFiles;
import io.coppice.consent.StoredJson;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Pins the names of a partner's files, and of the fields and symbols in them. Lines only get added.
 */
class StoredNamesTest {

  private final Set<Class<?>> seen = new HashSet<>();

  /** Each field and symbol of the stored types, as {@code Type.name}. */
  private final Set<String> all = new TreeSet<>();

  /** The fields without which a file counts as damaged. */
  private final Set<String> required = new TreeSet<>();

  private static List<String> pinned(String file) throws IOException {
    return Files.readAllLines(Path.of("src/test/resources", file)).stream()
        .filter(line -> !line.isBlank() && !line.startsWith("#"))
        .toList();
  }

  @Test
  void noFileIsRenamed() throws Exception {
    List<String> names = new ArrayList<>();
    for (Field constant : PartnerFiles.class.getFields()) {
      names.add(constant.getName() + " " + constant.get(null));
    }
    for (Method pattern : PartnerFiles.class.getDeclaredMethods()) {
      pattern.setAccessible(true);
      names.add(pattern.getName() + " " + pattern.invoke(null, "*"));
    }
    assertThat(names).containsAll(pinned("partner-files.txt"));
  }

  @Test
  void fieldsStayAndANewOneSaysWhatOlderFilesMean() throws Exception {
    Set<String> released = new TreeSet<>();
    Set<String> types = new HashSet<>();
    for (String line : pinned("partner-fields.txt")) {
      String[] words = line.split(" ");
      types.add(words[0]);
      visit(StoredJson.JSON.constructType(Class.forName("io.coppice." + words[0])));
      Stream.of(words).skip(1).forEach(name -> released.add(words[0] + "." + name));
    }
    assertThat(all).as("stored files have these fields and symbols").containsAll(released);
    assertThat(seen.stream().filter(Class::isRecord).map(StoredNamesTest::name))
        .as("a new record needs a line in partner-fields.txt")
        .isSubsetOf(types);
    required.removeAll(released);
    assertThat(required)
        .as("older files lack these, so each needs a cautious @JsonProperty(defaultValue = ...)")
        .isEmpty();
  }

  private static String name(Class<?> type) {
    return type.getName().replace("io.coppice.", "");
  }

  private void visit(JavaType type) throws IOException {
    for (JavaType parameter : type.getBindings().getTypeParameters()) {
      visit(parameter);
    }
    Class<?> raw = type.getRawClass();
    if (!raw.getName().startsWith("io.coppice.") || !seen.add(raw)) {
      return;
    }
    if (raw.isEnum()) {
      Stream.of(raw.getEnumConstants())
          .forEach(symbol -> all.add(name(raw) + "." + ((Enum<?>) symbol).name()));
    } else if (raw.isRecord()) {
      visitFields(StoredJson.JSON.getDeserializationConfig().introspect(type));
    } else if (raw.isSealed()) {
      for (Class<?> kind : raw.getPermittedSubclasses()) {
        visit(StoredJson.JSON.constructType(kind));
      }
    }
  }

  private void visitFields(BeanDescription record) throws IOException {
    for (BeanPropertyDefinition field : record.findProperties()) {
      String name = name(record.getBeanClass()) + "." + field.getName();
      String older = field.getMetadata().getDefaultValue();
      all.add(name);
      if (older != null) {
        Object value = StoredJson.JSON.readValue(older, field.getPrimaryType());
        assertThat(value).as("the value of %s in older files", name).isNotNull();
      } else if (!record.getClassAnnotations().has(JsonInclude.class)) {
        required.add(name); // in the other records, a missing field has always meant an empty one
      }
      visit(field.getPrimaryType());
    }
  }
}
