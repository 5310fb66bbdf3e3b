package org.themisdb;

import java.math.BigDecimal;
import java.util.HexFormat;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.module.SimpleModule;

/** Maps {@code byte[]} and {@code BigDecimal} to the JSON of bytes and decimal columns. */
final class ColumnTypes {
  /** Every decimal of up to this many digits survives the server's conversion to a double. */
  private static final int DOUBLE_DIGITS = 15;

  private ColumnTypes() {}

  static SimpleModule module() {
    return new SimpleModule("columns")
        .addSerializer(byte[].class, new HexWriter())
        .addDeserializer(byte[].class, new HexReader())
        .addSerializer(BigDecimal.class, new DecimalWriter());
  }

  private static final class HexWriter extends ValueSerializer<byte[]> {
    @Override
    public void serialize(byte[] value, JsonGenerator out, SerializationContext context) {
      out.writeString(HexFormat.of().formatHex(value));
    }
  }

  private static final class HexReader extends ValueDeserializer<byte[]> {
    @Override
    public byte[] deserialize(JsonParser in, DeserializationContext context) {
      try {
        return HexFormat.of().parseHex(in.getString());
      } catch (IllegalArgumentException error) {
        return context.reportInputMismatch(byte[].class, "bytes must be hexadecimal digits");
      }
    }
  }

  /** Writes a decimal as a JSON number if that preserves its value, and otherwise as a string. */
  private static final class DecimalWriter extends ValueSerializer<BigDecimal> {
    @Override
    public void serialize(BigDecimal value, JsonGenerator out, SerializationContext context) {
      double number = value.doubleValue();
      boolean isExact =
          value.stripTrailingZeros().precision() <= DOUBLE_DIGITS
              && Math.abs(number) < 1e15
              && BigDecimal.valueOf(number).compareTo(value) == 0;
      if (isExact) out.writeNumber(number);
      else out.writeString(value.toString());
    }
  }
}
