package org.themisdb;

/** The category of an error. */
public enum ErrorKind {
  /** The request is invalid. Retrying it unchanged fails again. */
  INVALID("invalid"),
  DENIED("denied"),
  NOT_FOUND("not-found"),
  /** The request conflicts with the current state of the data. */
  CONFLICT("conflict"),
  /** No node can serve the request at the moment. */
  UNAVAILABLE("unavailable"),
  /** A limit was reached or a resource is exhausted. */
  EXHAUSTED("exhausted"),
  TIMEOUT("timeout"),
  CORRUPTION("corruption"),
  UNSUPPORTED("unsupported"),
  /** A bug in the server. */
  INTERNAL("internal");

  private final String text;

  ErrorKind(String text) {
    this.text = text;
  }

  /** Derives the kind from the HTTP status, for error codes unknown to this SDK version. */
  static ErrorKind ofStatus(int status) {
    return switch (status) {
      case 401, 403 -> DENIED;
      case 404, 410 -> NOT_FOUND;
      case 409, 412 -> CONFLICT;
      case 408, 504 -> TIMEOUT;
      case 413, 429, 507 -> EXHAUSTED;
      case 501 -> UNSUPPORTED;
      default -> status >= 500 ? UNAVAILABLE : INVALID;
    };
  }

  /** Returns the name used in the HTTP API, such as {@code not-found}. */
  @Override
  public String toString() {
    return text;
  }
}
