package org.themisdb;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import java.math.BigDecimal;
import java.util.HexFormat;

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

  private static final class HexWriter extends JsonSerializer<byte[]> {
    @Override
    public void serialize(byte[] value, JsonGenerator out, SerializerProvider provider)
        throws IOException {
      out.writeString(HexFormat.of().formatHex(value));
    }
  }

  private static final class HexReader extends JsonDeserializer<byte[]> {
    @Override
    public byte[] deserialize(JsonParser in, DeserializationContext context) throws IOException {
      try {
        return HexFormat.of().parseHex(in.getText());
      } catch (IllegalArgumentException error) {
        return context.reportInputMismatch(byte[].class, "bytes must be hexadecimal digits");
      }
    }
  }

  /** Writes a decimal as a JSON number if that preserves its value, and otherwise as a string. */
  private static final class DecimalWriter extends JsonSerializer<BigDecimal> {
    @Override
    public void serialize(BigDecimal value, JsonGenerator out, SerializerProvider provider)
        throws IOException {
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
