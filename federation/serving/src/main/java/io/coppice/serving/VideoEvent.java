package io.coppice.serving;

import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Something that has changed in a video.
 *
 * @param text the line for the terminal
 * @param fields the JSON fields for a topic
 */
record VideoEvent(String text, Map<String, Object> fields) {

  VideoEvent(String kind, String text) {
    this(text, new LinkedHashMap<>(Map.of("event", kind)));
  }

  /** Adds a field, unless its value is null. */
  VideoEvent with(String title, Object value) {
    fields.compute(title, (_, _) -> value);
    return this;
  }
}
