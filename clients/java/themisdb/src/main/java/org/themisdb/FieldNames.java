package org.themisdb;

import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.AccessorNamingStrategy;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.DefaultAccessorNamingStrategy;

/**
 * Names a document's fields after the accessors of a class: {@code getURL} is {@code url}, and
 * {@code getiPhone} is {@code iPhone}. Stored documents have these names, so Jackson's own rule
 * would lose their values.
 */
final class FieldNames extends DefaultAccessorNamingStrategy.Provider {
  FieldNames() {
    super("set", "with", "get", "is", null);
  }

  @Override
  public AccessorNamingStrategy forPOJO(MapperConfig<?> config, AnnotatedClass type) {
    return new DefaultAccessorNamingStrategy(config, type, "set", "get", "is", null) {
      @Override
      protected String stdManglePropertyName(String accessor, int prefixLength) {
        char[] name = accessor.substring(prefixLength).toCharArray();
        for (int i = 0; i < name.length && Character.isUpperCase(name[i]); i++) {
          name[i] = Character.toLowerCase(name[i]);
        }
        return name.length == 0 ? null : new String(name);
      }
    };
  }
}
