package io.coppice.consent;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.BeanDescription;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.cfg.EnumFeature;
import com.fasterxml.jackson.databind.deser.SettableBeanProperty;
import com.fasterxml.jackson.databind.deser.ValueInstantiator;
import com.fasterxml.jackson.databind.deser.impl.PropertyValueBuffer;
import com.fasterxml.jackson.databind.exc.InvalidFormatException;
import com.fasterxml.jackson.databind.exc.InvalidTypeIdException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.datatype.jdk8.Jdk8Module;
import io.coppice.common.PlainText;
import io.coppice.common.user.UserError;
import io.coppice.data.table.schema.SchemaDifference;
import io.coppice.schemas.Partner;
import java.io.IOException;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.function.Function;

/**
 * Reads the JSON files of a partner, which older and newer versions may have written. A file with
 * an unknown field or symbol needs a newer Coppice. A file that lacks a field is damaged.
 *
 * <p>So a new field must say what older files mean, as JSON: {@code @JsonProperty(defaultValue =
 * "false") boolean allowsMore}. Choose the value that allows the least.
 */
public final class StoredJson {

  public static final ObjectMapper JSON =
      mapper()
          .addModule(asText(LocalDate.class, LocalDate::toString, LocalDate::parse))
          .addModule(asText(Partner.class, PartnerSets::line, PartnerSets::partner))
          .enable(DeserializationFeature.FAIL_ON_NULL_FOR_PRIMITIVES)
          .enable(DeserializationFeature.FAIL_ON_NULL_CREATOR_PROPERTIES)
          .build();

  /** For the answers about preprocessing, which omit empty values, and which owners may edit. */
  static final ObjectMapper READINGS =
      mapper()
          .enable(MapperFeature.ACCEPT_CASE_INSENSITIVE_ENUMS)
          .enable(EnumFeature.WRITE_ENUMS_TO_LOWERCASE)
          .registerSubtypes(SchemaDifference.class.getPermittedSubclasses())
          .build();

  private StoredJson() {}

  private static JsonMapper.Builder mapper() {
    return JsonMapper.builder()
        .addModule(new Jdk8Module())
        .addModule(
            new SimpleModule("missing fields") {
              @Override
              public void setupModule(SetupContext context) {
                context.addValueInstantiators(
                    (_, type, usual) -> type.isRecordType() ? new Completing(usual, type) : usual);
              }
            });
  }

  /**
   * Parses a file's text. Never returns null.
   *
   * @throws JsonProcessingException if the file is damaged
   * @throws UserError if it needs a newer Coppice
   */
  public static <T> T parse(Path file, String text, Class<T> type) throws JsonProcessingException {
    ObjectMapper mapper = type == Agreement.class ? READINGS : JSON;
    try {
      T value = mapper.readValue(text, type);
      if (value == null) {
        throw new InvalidFormatException(null, "The file holds null.", text, type);
      }
      return value;
    } catch (UnrecognizedPropertyException e) {
      throw needsNewer(file, e.getPropertyName());
    } catch (InvalidTypeIdException e) {
      if (e.getTypeId() != null) {
        throw needsNewer(file, e.getTypeId());
      }
      throw e;
    } catch (InvalidFormatException e) {
      if (e.getTargetType().isEnum() && e.getValue() instanceof String symbol) {
        throw needsNewer(file, symbol);
      }
      throw e;
    }
  }

  /** The error about a part of any stored file that this version does not know. */
  public static UserError needsNewer(Path file, String unknown) {
    return UserError.failed(
        "%s needs a newer Coppice, because this version does not know '%.60s' in it. Keep the file,"
            + " and upgrade; if you have edited it, correct that word.",
        file, PlainText.line(unknown));
  }

  /** Gives the missing fields of a record their declared values, and refuses it if one has none. */
  private static final class Completing extends ValueInstantiator.Delegating {
    private static final long serialVersionUID = 1;

    private final boolean omitsEmpty;

    Completing(ValueInstantiator usual, BeanDescription type) {
      super(usual);
      omitsEmpty = type.getClassAnnotations().has(JsonInclude.class);
    }

    @Override
    public Object createFromObjectWith(
        DeserializationContext context, SettableBeanProperty[] fields, PropertyValueBuffer found)
        throws IOException {
      for (SettableBeanProperty field : fields) {
        if (found.hasParameter(field)) {
          continue;
        }
        String older = field.getMetadata().getDefaultValue();
        if (older != null) {
          ObjectMapper mapper = (ObjectMapper) context.getParser().getCodec();
          found.assignParameter(field, mapper.readValue(older, field.getType()));
        } else if (!omitsEmpty && field.getAnnotation(JsonInclude.class) == null) {
          return context.reportInputMismatch(field, "%s is missing.", field.getName());
        }
      }
      return super.createFromObjectWith(context, fields, found);
    }
  }

  /** Returns a Jackson module that serialises a type as a single string. */
  private static <T> SimpleModule asText(
      Class<T> type, Function<T, String> write, Function<String, T> read) {
    return new SimpleModule(type.getName())
        .addSerializer(
            type,
            new JsonSerializer<T>() {
              @Override
              public void serialize(T value, JsonGenerator json, SerializerProvider provider)
                  throws IOException {
                json.writeString(write.apply(value));
              }
            })
        .addDeserializer(
            type,
            new JsonDeserializer<T>() {
              @Override
              public T deserialize(JsonParser json, DeserializationContext context)
                  throws IOException {
                return read.apply(json.getText());
              }
            });
  }
}
