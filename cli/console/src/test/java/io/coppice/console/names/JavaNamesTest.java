package io.coppice.console.names;

import static java.util.stream.Collectors.joining;

import io.coppice.testing.PinnedNames;
import io.coppice.testing.Repository;
import java.io.IOException;
import java.lang.reflect.Executable;
import java.lang.reflect.Field;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The stable API of docs/java.md keeps its types and the signatures of their members. */
class JavaNamesTest {

  private static final Pattern ROW = Pattern.compile("(?m)^\\| `(io\\.coppice[a-z.]*)` \\|(.*)");
  private static final Pattern TYPE = Pattern.compile("`(\\w+)`");

  /** A member whose comment exempts it. The groups are its name and its parameters. */
  private static final Pattern EXEMPT =
      Pattern.compile("(?s)Coppice's[ *\n]+own[ *\n]+commands.*?\\*/[^(]*?(\\w+)\\(([^)]*)\\)");

  private final Set<String> all = new HashSet<>();
  private final Set<String> stable = new HashSet<>();

  @Test
  void typesAndMembers() throws IOException, ClassNotFoundException {
    List<Path> sources = Repository.files().toList();
    String guide = Files.readString(Repository.file("docs/java.md"));
    for (MatchResult row : ROW.matcher(guide).results().toList()) {
      for (MatchResult type : TYPE.matcher(row.group(2)).results().toList()) {
        String name = row.group(1) + "." + type.group(1);
        String path = name.replace('.', '/') + ".java";
        for (Path source : sources.stream().filter(file -> file.endsWith(path)).toList()) {
          add(Class.forName(name, false, getClass().getClassLoader()), exempt(source));
        }
      }
    }
    // A pinned member stays pinned, even if its comment exempts it later.
    PinnedNames.check("java", stable, all::contains);
  }

  /** The exempt members of a source file, such as {@code crop(Box, int)}. */
  private static List<String> exempt(Path source) throws IOException {
    return EXEMPT
        .matcher(Files.readString(source))
        .results()
        .map(
            member ->
                Stream.of(member.group(2).replaceAll("<[^()]*?>+|@\\w+ ", "").split(",", -1))
                    .map(parameter -> parameter.strip().replaceFirst("\\s+\\w+$", ""))
                    .collect(joining(", ", member.group(1) + "(", ")")))
        .toList();
  }

  private void add(Class<?> type, List<String> exempt) {
    String name = type.getCanonicalName();
    List<String> lines = new ArrayList<>(List.of(name));
    supertypes(type).forEach(parent -> lines.add(name + " is a " + parent.getCanonicalName()));
    if (type.isInterface() && !type.isSealed()) {
      // A further abstract method would break the users' own classes.
      lines.add(
          Stream.of(type.getMethods())
              .filter(method -> Modifier.isAbstract(method.getModifiers()))
              .map(Method::getName)
              .sorted()
              .collect(joining(", ", name + " needs only: ", "")));
    }
    for (Field field : type.getFields()) {
      if (isOurs(field)) {
        lines.add(start(type, field) + ": " + field.getGenericType().getTypeName());
      }
    }
    Stream.<Executable>concat(Stream.of(type.getConstructors()), Stream.of(type.getMethods()))
        .filter(JavaNamesTest::isOurs)
        .forEach(
            member -> {
              all.add(signature(type, member));
              if (!exempt.contains(asInSource(member))) {
                lines.add(signature(type, member));
              }
            });
    all.addAll(lines);
    stable.addAll(lines);
    Stream.of(type.getDeclaredClasses())
        .filter(nested -> Modifier.isPublic(nested.getModifiers()))
        .forEach(nested -> add(nested, exempt));
  }

  private static Stream<Class<?>> supertypes(Class<?> type) {
    return Stream.<Class<?>>concat(
            Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()))
        .flatMap(parent -> Stream.concat(Stream.of(parent), supertypes(parent)))
        .filter(parent -> parent != Object.class && Modifier.isPublic(parent.getModifiers()));
  }

  /** Whether Coppice declares the member, and it is not one that every object has. */
  private static boolean isOurs(Member member) {
    return member.getDeclaringClass().getName().startsWith("io.coppice.")
        && !member.isSynthetic()
        && !Set.of("equals", "hashCode", "toString").contains(member.getName());
  }

  private static String start(Class<?> type, Member member) {
    return type.getCanonicalName()
        + (Modifier.isStatic(member.getModifiers()) ? " static " : " ")
        + (member.getName().equals(type.getName()) ? "new" : member.getName());
  }

  private static String signature(Class<?> type, Executable member) {
    Type[] thrown = member.getGenericExceptionTypes();
    return "%s(%s%s)%s%s"
        .formatted(
            start(type, member),
            names(member.getGenericParameterTypes()),
            member.isVarArgs() ? "..." : "",
            member instanceof Method method ? ": " + names(method.getGenericReturnType()) : "",
            thrown.length == 0 ? "" : " throws " + names(thrown));
  }

  private static String names(Type... types) {
    return Stream.of(types).map(Type::getTypeName).collect(joining(", "));
  }

  private static String asInSource(Executable member) {
    String name =
        member instanceof Method ? member.getName() : member.getDeclaringClass().getSimpleName();
    return Stream.of(member.getParameterTypes())
        .map(Class::getSimpleName)
        .collect(joining(", ", name + "(", ")"));
  }
}
