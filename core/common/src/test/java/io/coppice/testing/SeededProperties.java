package io.coppice.testing;

import net.jqwik.api.Tag;
import net.jqwik.api.lifecycle.AroundPropertyHook;
import net.jqwik.api.lifecycle.PropagationMode;
import net.jqwik.api.lifecycle.PropertyAttributes;
import net.jqwik.api.lifecycle.PropertyExecutionResult;
import net.jqwik.api.lifecycle.PropertyExecutor;
import net.jqwik.api.lifecycle.PropertyLifecycleContext;

/**
 * Gives jqwik's properties the build's seed, unless they name their own. Properties with the tag
 * {@code random} also multiply their tries by the build's scale.
 */
public final class SeededProperties implements AroundPropertyHook {

  @Override
  public PropagationMode propagateTo() {
    return PropagationMode.ALL_DESCENDANTS;
  }

  @Override
  public PropertyExecutionResult aroundProperty(
      PropertyLifecycleContext context, PropertyExecutor property) {
    PropertyAttributes attributes = context.attributes();
    if (attributes.seed().isEmpty()) {
      attributes.setSeed(System.getProperty("coppice.fuzz.seed", "1"));
    }
    for (Tag tag : context.targetMethod().getAnnotationsByType(Tag.class)) {
      if (tag.value().equals("random")) {
        int scale = Integer.getInteger("coppice.fuzz.scale", 1);
        attributes.tries().ifPresent(tries -> attributes.setTries(tries * scale));
      }
    }
    return property.execute();
  }
}
