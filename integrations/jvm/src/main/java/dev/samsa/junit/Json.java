package dev.samsa.junit;

import static java.util.stream.Collectors.joining;

import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** A JSON value of the control interface. A JSON library could conflict with the one in the project under test. */
record Json(Object value) {
  static Json parse(String text) {
    return new Json(new Parser(text).value());
  }

  /** Builds an object from alternating names and values. The control interface treats null as absent. */
  static Map<String, Object> object(Object... namesAndValues) {
    var object = new LinkedHashMap<String, Object>();
    for (int i = 0; i < namesAndValues.length; i += 2) object.put((String) namesAndValues[i], namesAndValues[i + 1]);
    return object;
  }

  static String write(Object value) {
    if (value == null || value instanceof Number || value instanceof Boolean) return String.valueOf(value);
    if (value instanceof byte[] bytes) return write(Base64.getEncoder().encodeToString(bytes));
    if (value instanceof Collection<?> list) return list.stream().map(Json::write).collect(joining(",", "[", "]"));
    if (value instanceof Map<?, ?> map) {
      return map.entrySet().stream()
          .map(field -> write(field.getKey().toString()) + ":" + write(field.getValue()))
          .collect(joining(",", "{", "}"));
    }
    var quoted = new StringBuilder("\"");
    for (char c : value.toString().toCharArray()) {
      if (c < ' ' || c == '"' || c == '\\') quoted.append(String.format("\\u%04x", (int) c));
      else quoted.append(c);
    }
    return quoted.append('"').toString();
  }

  @SuppressWarnings("unchecked")
  Map<String, Object> fields() {
    return (Map<String, Object>) value;
  }

  Json get(String name) {
    return new Json(fields().get(name));
  }

  String string(String name) {
    return (String) fields().get(name);
  }

  /** Returns -1 for an absent number, as Kafka does. */
  long number(String name) {
    return fields().get(name) instanceof Number number ? number.longValue() : -1;
  }

  int integer(String name) {
    return (int) number(name);
  }

  <T> List<T> list(String name, Function<Json, T> read) {
    return ((List<?>) fields().get(name)).stream().map(Json::new).map(read).toList();
  }

  List<String> strings(String name) {
    return list(name, each -> (String) each.value());
  }

  private static final class Parser {
    private final String text;
    private int at;

    Parser(String text) {
      this.text = text;
    }

    Object value() {
      if (take("{")) {
        var object = new LinkedHashMap<String, Object>();
        for (; !take("}"); take(",")) {
          var name = (String) value();
          take(":");
          object.put(name, value());
        }
        return object;
      }
      if (take("[")) {
        var list = new ArrayList<>();
        for (; !take("]"); take(",")) list.add(value());
        return list;
      }
      if (take("\"")) return string();
      if (take("null")) return null;
      if (take("true")) return true;
      if (take("false")) return false;
      int start = at;
      while (at < text.length() && "+-.0123456789eE".indexOf(text.charAt(at)) >= 0) at++;
      var number = text.substring(start, at);
      if (number.isEmpty()) throw new SamsaException("expected JSON from Samsa, but received: " + text);
      return number.matches("-?\\d{1,18}") ? (Object) Long.valueOf(number) : (Object) Double.valueOf(number);
    }

    private String string() {
      var string = new StringBuilder();
      for (char c; (c = text.charAt(at++)) != '"'; ) {
        if (c != '\\') string.append(c);
        else if ((c = text.charAt(at++)) == 'u') string.append((char) Integer.parseInt(text, at, at += 4, 16));
        else string.append("\"\\/\b\f\n\r\t".charAt("\"\\/bfnrt".indexOf(c)));
      }
      return string.toString();
    }

    private boolean take(String token) {
      while (at < text.length() && Character.isWhitespace(text.charAt(at))) at++;
      boolean found = text.startsWith(token, at);
      if (found) at += token.length();
      return found;
    }
  }
}
