/**
 * What Apache Kafka's SslPrincipalMapper makes of generated rules and names, a JSON line for each set of rules:
 * {"rules", "answers"}, an answer being a name or null where Kafka throws, or {"rules", "refused": true}. The first line has the
 * names. The mapper must have Kafka's commits 13a27b54158 and 8eaecd6950f, which 4.4.0 lacks: compile that class into `fixed/`.
 * `java -cp 'fixed:libs/*' SslPrincipals.java OUT.jsonl.gz`
 */
import com.fasterxml.jackson.databind.*;
import com.fasterxml.jackson.databind.node.*;
import java.io.*;
import java.util.*;
import java.util.zip.*;
import org.apache.kafka.common.security.ssl.SslPrincipalMapper;

public class SslPrincipals {
  static final ObjectMapper JSON = new ObjectMapper();
  static final String[] NAMES = {
    "CN=Duke,OU=ServiceUsers,O=Org,C=US", "CN=Duke,OU=SME,O=mycp,L=Fulton,ST=MD,C=US", "cn=duke,ou=sme,dc=mycp,dc=com",
    "O=SME,C=US,CN=duke", "OU=JavaSoft,O=Sun Microsystems", "CN=duke", "", "CN=", "CN=a\\,b,OU=x\\+y,O=\\ sp\\ ,C=DE",
    "CN=kafka-1.example.com,OU=Brokers,O=Example\\, Inc.,L=Köln,C=DE", "CN=İstanbul,OU=ŞİRKET,C=TR", "CN=straße,O=GROẞ",
    "1.2.840.113549.1.9.1=#16057840792e7a,CN=mail,UID=u1", "CN=x+UID=7,O=y", "CN=two\nlines,O=z", "CN=end\n", "CN=r\rn,O=z",
    "CN=$1\\$2,O=back\\\\slash", "CN=aaaaaaaaaaaaaaaaaaaaaaaa,O=aaaaaaaa!", "UID=7,CN=😀 smile,O=tab\there", "CN=n\u0085el,O=p\u2028s",
    "CN=nb\u00a0sp,O=v\u000bt",
  };
  static final String[] PATTERNS = {
    "^CN=(.*?),OU=ServiceUsers.*$", "^CN=(.*?),OU=(.*?),O=(.*?),L=(.*?),ST=(.*?),C=(.*?)$", "^cn=(.*?),ou=(.*?),dc=(.*?),dc=(.*?)$",
    "^.*[Cc][Nn]=([a-zA-Z0-9.]*).*$", "(.*)", ".*", "", "CN=(.*)", "^CN=([^,]*)(,.*)?$", "(?i)^cn=([^,]*).*$", "CN=(\\w+).*",
    "^CN=(?<user>[^,]+),.*$", ".*UID=(\\d+).*", "^(?:CN|cn)=(.+?)(?:,.*|)$", "(?=.*OU=)CN=(.*?),.*", "^(?!.*OU=).*CN=([^,]*).*",
    "CN=((?:\\\\.|[^,])*),.*", "(a)*", "([A-Z]+)=([^,]*),?", "(?:([A-Z]+)=([^,]*),?)+", "CN=(.)(.)(.)(.)(.)(.)(.)(.)(.)(.)(.).*",
    "\\QCN=\\E(.*)", "^CN=(.*)\\z", "\\ACN=(.*)\\Z", "CN=(\\p{L}+).*", "CN=(\\p{Upper}\\p{Lower}+).*", "CN=([\\w&&[^d]]+).*", "(.)\\1.*",
    "CN=(a++).*", "CN=(\\S+)\\s.*", "(?s)CN=(.*)", "(?m)^CN=(.*)$", "(x", "[a-", "*", "CN=(.*?)(?<=e),.*", "CN=(\\x44uke).*",
    "CN=(\\u0044uke).*", "CN=(.{4}),.*", "CN=([[:alpha:]]+).*", "CN=(Du|D)(uke|ke).*", "(?x) CN = (.*)", ".*CN=([\\p{IsAlphabetic}]+).*",
    "CN=(\\h+).*", "^(.*)/(.*)$", "CN=([\\s\\S]*)", "CN=([^\\n]*).*", "CN=(\\W).*", "C\\N=(.*)", "CN=(?>a+)(.*)",
  };
  static final String[] REPLACEMENTS = {
    "$1", "$1@$2", "$0", "$2", "$3$1", "$10", "$11", "$1$4", "$4$5", "", "fixed", "${user}", "$x", "$", "a\\$1", "\\\\$1", "\\", "$01",
    "$1\\/$2", "user-$1", "$12x", "$1, $2", "${1}", "$99999999999", "é$1",
  };
  static final String[] LETTERS = {"", "", "", "", "", "L", "L", "U", "U", "x"};

  static String rule(Random random) {
    String pattern = PATTERNS[random.nextInt(PATTERNS.length)].replace("/", "\\/");
    return "RULE:" + pattern + "/" + REPLACEMENTS[random.nextInt(REPLACEMENTS.length)] + "/" + LETTERS[random.nextInt(LETTERS.length)];
  }

  public static void main(String[] args) throws Exception {
    Random random = new Random(4_3_1);
    List<String> sets = new ArrayList<>(List.of(
      "DEFAULT", "", " ", ",", "DEFAULT,", ",DEFAULT", "default", "DEFAULTS", "RULE:", "RULE:a", "RULE:a/b", "rule:a/b/", "RULE:a/b/ ,DEFAULT",
      "RULE:a/b/c/", "DEFAULT DEFAULT", "DEFAULT,,DEFAULT", " DEFAULT , RULE:.*/x/ ", "RULE:^CN=(.*?),OU=ServiceUsers.*$/$1/,DEFAULT",
      "RULE:a,b/c,d/L,RULE:.*/x,y/", "RULE:(.*)/$1\n/", "RULE:\n.*/x/", "RULE:.*/x/\nDEFAULT", "RULE:.*/x/ L", "RULE:.*/x/L , junk"));
    for (String pattern : PATTERNS) for (String replacement : List.of("$1", "$0x")) sets.add("RULE:" + pattern.replace("/", "\\/") + "/" + replacement + "/");
    for (String replacement : REPLACEMENTS) for (String pattern : List.of("^CN=([^,]*),OU=(.*?),.*$", ".*", "(CN)=(.*)")) sets.add("RULE:" + pattern + "/" + replacement + "/");
    for (int i = 0; i < 600; i++) {
      List<String> rules = new ArrayList<>();
      for (int n = random.nextInt(3); n >= 0; n--) rules.add(random.nextInt(60) == 0 ? "junk" : rule(random));
      if (random.nextBoolean()) rules.add("DEFAULT");
      sets.add(String.join(random.nextBoolean() ? "," : " ,  ", rules));
    }
    try (PrintWriter out = new PrintWriter(new OutputStreamWriter(new GZIPOutputStream(new FileOutputStream(args[0])), "UTF-8"))) {
      out.println(JSON.writeValueAsString(NAMES));
      for (String rules : sets) {
        ObjectNode line = JSON.createObjectNode().put("rules", rules);
        try {
          SslPrincipalMapper mapper = SslPrincipalMapper.fromRules(rules);
          ArrayNode answers = line.putArray("answers");
          for (String name : NAMES) {
            try { answers.add(mapper.getName(name)); } catch (IOException | RuntimeException e) { answers.addNull(); }
          }
        } catch (RuntimeException e) { line.put("refused", true); }
        out.println(JSON.writeValueAsString(line));
      }
    }
  }
}
