package io.coppice.console.names;

import io.coppice.audit.Violation;
import io.coppice.schemas.RunStopped;
import io.coppice.schemas.StopCause;
import java.lang.invoke.MethodType;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** Builds a record in which nothing is null, empty or zero, so that its JSON omits no key. */
final class Filled {

  private static final List<Object> VALUES =
      List.of(
          1,
          1L,
          1.0,
          true,
          "text",
          Instant.EPOCH,
          new RunStopped(0, "", "", Instant.EPOCH, true, StopCause.OPERATOR));

  private Filled() {}

  static <T> T of(Class<T> type) throws ReflectiveOperationException {
    return type.cast(value(type));
  }

  private static Object value(Type type) throws ReflectiveOperationException {
    if (type instanceof ParameterizedType generic) {
      if (generic.getRawType() == Map.class) {
        return Map.of();
      }
      Type content = generic.getActualTypeArguments()[0];
      if (content == Violation.class) { // only the audit can make one
        return Optional.empty();
      }
      Object item = value(content);
      return generic.getRawType() == Optional.class ? Optional.of(item) : List.of(item);
    }
    Class<?> plain = MethodType.methodType((Class<?>) type).wrap().returnType();
    Optional<Object> simple = VALUES.stream().filter(plain::isInstance).findFirst();
    if (simple.isPresent()) {
      return simple.get();
    }
    if (plain.isEnum()) {
      return plain.getEnumConstants()[0];
    }
    RecordComponent[] parts =
        plain.isRecord() ? plain.getRecordComponents() : new RecordComponent[0];
    Object[] values = new Object[parts.length];
    for (int i = 0; i < parts.length; i++) {
      values[i] = value(parts[i].getGenericType());
    }
    Class<?>[] types = Stream.of(parts).map(RecordComponent::getType).toArray(Class<?>[]::new);
    return plain.getConstructor(types).newInstance(values);
  }
}
