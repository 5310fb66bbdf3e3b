package org.themisdb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Month;
import java.time.Year;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** Stored documents have these forms, whichever version of Jackson reads them. */
class JsonTest {
  static class Page {
    private String address;

    public String getURL() {
      return address;
    }

    public void setURL(String url) {
      address = url;
    }

    public int getxOffset() {
      return 1;
    }
  }

  @Test
  void fieldsAreNamedAfterAccessors() {
    var stored = Json.parse("{\"url\":\"/a\",\"xOffset\":1}");
    assertEquals(stored, Json.tree(Json.read(stored, Page.class)));
  }

  @Test
  void datesAndLocalesAreText() {
    var day = java.sql.Date.valueOf("2026-01-02");
    assertEquals(
        "[\"2026-01-02\",\"MAY\",\"2026\",{\"en_US\":\"de_DE\"}]",
        Json.text(
            Json.tree(List.of(day, Month.MAY, Year.of(2026), Map.of(Locale.US, Locale.GERMANY)))));
  }
}
