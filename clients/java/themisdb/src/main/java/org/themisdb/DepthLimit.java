package org.themisdb;

import tools.jackson.core.JsonGenerator;
import tools.jackson.core.StreamWriteConstraints;
import tools.jackson.core.util.JsonGeneratorDelegate;
import tools.jackson.databind.JacksonSerializable;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.jsontype.TypeSerializer;

/**
 * Applies Jackson's limit on nesting while a value becomes a tree. Without it, a cyclic value
 * overflows the stack, and a class that is first loaded at that depth stays unusable.
 */
final class DepthLimit extends JacksonSerializable.Base {
  private final Object value;

  DepthLimit(Object value) {
    this.value = value;
  }

  @Override
  public void serialize(JsonGenerator out, SerializationContext context) {
    context.writeValue(new Generator(out), value);
  }

  @Override
  public void serializeWithType(
      JsonGenerator out, SerializationContext context, TypeSerializer types) {
    serialize(out, context);
  }

  private static final class Generator extends JsonGeneratorDelegate {
    Generator(JsonGenerator out) {
      super(out);
    }

    @Override
    public JsonGenerator writeStartArray(Object array) {
      descend();
      return super.writeStartArray(array);
    }

    @Override
    public JsonGenerator writeStartArray(Object array, int size) {
      descend();
      return super.writeStartArray(array, size);
    }

    @Override
    public JsonGenerator writeStartObject(Object object) {
      descend();
      return super.writeStartObject(object);
    }

    @Override
    public JsonGenerator writeStartObject(Object object, int size) {
      descend();
      return super.writeStartObject(object, size);
    }

    private void descend() {
      int depth = 0;
      for (var level = streamWriteContext(); level != null; level = level.getParent()) depth++;
      StreamWriteConstraints.defaults().validateNestingDepth(depth);
    }
  }
}
