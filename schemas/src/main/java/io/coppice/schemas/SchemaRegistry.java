package io.coppice.schemas;

import java.util.Optional;
import org.apache.avro.Schema;

/**
 * Maps schemas to the ids in Confluent's wire format, and back.
 *
 * @see ConfluentSchemaRegistry
 */
public interface SchemaRegistry {

  /**
   * Registers a schema under a subject, or finds it there. Returns its id.
   *
   * @param subject topic name plus {@code -value} (Confluent's TopicNameStrategy)
   * @throws RegistryException if the registry does not answer, or refuses the schema as
   *     incompatible
   */
  int idOf(String subject, Schema schema);

  /**
   * Returns the id of a schema without registering it. The default calls {@link #idOf}, so a
   * registry in which that has an effect must override it.
   *
   * @return empty if the subject lacks it
   * @throws RegistryException if the registry does not answer
   */
  default Optional<Integer> find(String subject, Schema schema) {
    return Optional.of(idOf(subject, schema));
  }

  /**
   * Returns the schema with an id.
   *
   * @throws UnknownSchemaException if the registry has no usable schema with this id
   * @throws RegistryException if the registry does not answer
   */
  Schema schemaOf(int id);

  /**
   * The registry has no schema with this id. So the record is wrong, and trying again will not
   * help.
   */
  class UnknownSchemaException extends RuntimeException {
    public UnknownSchemaException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** The id belongs to a schema that we cannot use, such as Protobuf. The message is one clause. */
  final class UnusableSchemaException extends UnknownSchemaException {
    public UnusableSchemaException(String reason) {
      super(reason, null);
    }
  }

  /** The registry did not answer, or refused. The message is one sentence for the user. */
  class RegistryException extends RuntimeException {
    public RegistryException(String message, Throwable cause) {
      super(message, cause);
    }
  }

  /** The registry did not answer, or still lacks our schemas: trying again may help. */
  final class UnreachableException extends RegistryException {
    public UnreachableException(String message, Throwable cause) {
      super(message, cause);
    }
  }
}
