package org.themisdb;

import java.time.Duration;
import java.util.Optional;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** An error with a stable code. {@link ErrorCode} lists the codes and what they mean. */
public final class ThemisException extends RuntimeException {
  private final String code;
  private final ErrorKind kind;
  private final boolean isRetryable;
  private final transient JsonNode details;
  private final TextPosition position;
  private final Duration retryAfter;

  /**
   * A position in a text. {@code line} and {@code column} are one-based, and {@code offset} is
   * zero-based, in UTF-16 code units.
   */
  public record TextPosition(int line, int column, int offset) implements java.io.Serializable {}

  ThemisException(ErrorCode code, String message, ObjectNode details) {
    this(code.name(), code.kind(), code.isRetryable(), message, details, null, null);
  }

  ThemisException(ErrorCode code, String message) {
    this(code, message, JsonNodeFactory.instance.objectNode());
  }

  private ThemisException(
      String code,
      ErrorKind kind,
      boolean isRetryable,
      String message,
      JsonNode details,
      TextPosition position,
      Duration retryAfter) {
    super(message);
    this.code = code;
    this.kind = kind;
    this.isRetryable = isRetryable;
    this.details = details;
    this.position = position;
    this.retryAfter = retryAfter;
  }

  /** Creates an error at an offset in a single-line input. */
  static ThemisException at(ErrorCode code, String message, int offset) {
    TextPosition position = new TextPosition(1, offset + 1, offset);
    JsonNode details = JsonNodeFactory.instance.objectNode().put("offset", offset);
    return new ThemisException(
        code.name(), code.kind(), code.isRetryable(), message, details, position, null);
  }

  /** Converts the error object of an RFC 9457 response or of a batch item. */
  static ThemisException of(JsonNode error, int status, JsonNode problem) {
    String code = error.path("code").asString();
    Optional<ErrorCode> known = ErrorCode.find(code);
    JsonNode position = error.path("position");
    boolean isRetryable = known.map(ErrorCode::isRetryable).orElse(false);
    return new ThemisException(
        code,
        known.map(ErrorCode::kind).orElseGet(() -> ErrorKind.ofStatus(status)),
        problem.path("retryable").asBoolean(isRetryable),
        error.path("message").asString("status " + status),
        error.path("details"),
        position.isObject()
            ? new TextPosition(
                position.path("line").asInt(),
                position.path("column").asInt(),
                position.path("offset").asInt())
            : null,
        Duration.ofMillis(problem.path("retry_after_ms").asLong(0)));
  }

  /**
   * Returns the stable error code, such as {@code WRITE_CONFLICT}. A newer server may send codes
   * that {@link ErrorCode} lacks.
   */
  public String code() {
    return code;
  }

  /** Returns whether this error has one of the given codes. */
  public boolean is(ErrorCode... codes) {
    for (ErrorCode each : codes) if (each.name().equals(code)) return true;
    return false;
  }

  /** Returns the category of the error. */
  public ErrorKind kind() {
    return kind;
  }

  /** Whether retrying the same call may succeed. */
  public boolean isRetryable() {
    return isRetryable;
  }

  /** Returns structured details about the error, such as {@code suggestion}. */
  public JsonNode details() {
    return details == null ? JsonNodeFactory.instance.objectNode() : details;
  }

  /** The position of the error in the query or request body, if known. */
  public Optional<TextPosition> position() {
    return Optional.ofNullable(position);
  }

  Duration retryAfter() {
    return retryAfter == null ? Duration.ZERO : retryAfter;
  }

  @Override
  public String toString() {
    return "ThemisException: " + code + ": " + getMessage();
  }
}
