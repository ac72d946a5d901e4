/** The configuration that a proxy may have if the balancer is to replace it without a difference for visitors. */

interface Rules {
  image: RegExp;
  /** Paths of the configuration files in the container. */
  files: RegExp;
  /** The allowed mounts, flags, labels and statements. The groups `host` and `port` capture the upstream. */
  known: RegExp[];
}

const TARGET = "(?<host>[\\w.-]+)(:(?<port>\\d+))?";
/** Timeouts of up to 10 minutes, which is how long the balancer waits. */
const TIME = "(\\d{1,2}s?|[1-5]\\d\\ds?|600s?|\\dm|10m)";

export const NGINX_FILES = /^\/etc\/nginx\/.*\.(conf|template)$/;

export const RULES: Rules[] = [
  {
    image: /(^|\/)nginx(-unprivileged)?$/,
    files: NGINX_FILES,
    known: [
      /^(\/etc\/nginx(\/.*)?|nginx -g '?daemon off;'?)$/,
      /^(events|http|server|location [/\w.-]+|upstream (?<upstream>\S+)) \{$/,
      /^(user|pid|worker_\w+|multi_accept|use|error_log|access_log|log_format|sendfile|tcp_\w+) /,
      /^(types_hash_\w+|default_type|server_tokens|server_name|server_names_hash_\w+|gzip_\w+) /,
      /^(keepalive\w*|client_max_body_size|client_body_buffer_size|proxy_(busy_|request_)?buffer\w*) /,
      /^(gzip off|proxy_redirect off|proxy_http_version 1\.[01]|proxy_cache_bypass \$http_upgrade);$/,
      /^include (\/etc\/nginx\/)?(mime\.types|conf\.d\/\*(\.conf)?);$/,
      /^listen (\[::\]:)?\d+( default_server)?;$/,
      new RegExp(`^(proxy_(connect|read|send)|send|client_(body|header))_timeout ${TIME};$`),
      /^proxy_set_header (Host \$(http_)?host(:\$server_port)?|X-Real-IP \$remote_addr);$/i,
      /^proxy_set_header X-Forwarded-(For \$proxy_add_x_forwarded_for|(Proto|Host|Port) \$\w+);$/i,
      /^proxy_set_header (Upgrade \$http_upgrade|Connection ["']?(upgrade|\$\w+)?["']?);$/i,
      /^(map \$http_upgrade \$connection_upgrade \{|default upgrade;|(''|"") close;)$/,
      // The image's default error page.
      /^(error_page( \d+)+ \/50x\.html;|location = \/50x\.html \{|root \/usr\/share\/nginx\/html;)$/,
      new RegExp(`^(proxy_pass http://|server )${TARGET};$`),
    ],
  },
  {
    image: /(^|\/)caddy$/,
    files: /^\/etc\/caddy\/.*Caddyfile$/,
    known: [
      /^(\/etc\/caddy(\/.*)?|\/data|\/config|caddy run|--config \/etc\/caddy\/Caddyfile|--adapter caddyfile)$/,
      /^(\{|auto_https off;|admin off;|log;)$/,
      // Caddy gets a certificate for each name that has neither `http://` nor port 80.
      /^(http:\/\/[\w.*-]*(:\d+)?|[\w.*-]*:80|:(?!443)\d+)( \{|;)$/,
      new RegExp(`^reverse_proxy (/?\\* )?(http://)?${TARGET};$`),
    ],
  },
  {
    image: /(^|\/)traefik$/,
    files: /^$/,
    known: [
      /^(\/var\/run\/docker\.sock|traefik)$/,
      /^--(api|ping|accesslog|log|providers\.docker)(=true)?$/i,
      /^--(api\.\w+|log\.\w+|global\.\w+|providers\.docker\.(exposedbydefault|network|endpoint|watch))=/i,
      /^--entrypoints\.[\w-]+\.address=:(?!443)\d+$/i,
      /^traefik\.(enable|docker\.network)=/,
      /^traefik\.http\.routers\.[\w-]+\.rule=(Host\(`[\w.-]+`\)|PathPrefix\(`\/`\))$/i,
      /^traefik\.http\.routers\.[\w-]+\.(entrypoints|service)=[\w-]+$/i,
      /^traefik\.http\.services\.[\w-]+\.loadbalancer\.server\.port=\d+$/i,
      new RegExp(`^labels to ${TARGET}$`),
    ],
  },
];

/** The instructions of a Dockerfile that change nothing in a proxy's image except its configuration. */
export const INSTRUCTION =
  /^((FROM|EXPOSE|LABEL|MAINTAINER|STOPSIGNAL|WORKDIR) |(RUN rm( -\w+)?|(COPY|ADD) (?<source>\S+)) (?<target>\/etc\/(nginx|caddy)\S*)$|CMD \["nginx", ?"-g", ?"daemon off;"\]$)/i;

/** Where proxies have their configuration. */
export const CONFIGURATION = /\/(nginx|caddy|traefik|haproxy|apache2|conf)\/|\.(ya?ml|toml)$/;
/** Files of nginx that do not affect routing. */
export const HARMLESS = /\/(mime\.types|\w+_params)$/;
/** Captures the path of the block, statement or labels with which a text ends. */
export const PATH =
  /(?:(?:location|handle\w*)[ =~^]*(\/[^\s{*]*)?[^{}]*\{[^{}]*|(?:reverse_proxy|ProxyPass)\s+(\/[^\s*]*)\S*\s*|PathPrefix\(`([^`]*)(?:(?!labels to)[^])*labels to)$/;
/** An `upstream` group of nginx, and its first server. */
export const GROUP = /upstream (\S+)\s*\{[^}]*?server ([\w.:-]+)[^}]*\}/g;
/** The address of a service that speaks HTTP, and not FastCGI or gRPC. */
export const ADDRESS =
  /(?<!(?:cgi|(?:cgi|wsgi|grpc)_pass|fcgi:)\s*)(?:\/\/|[\s"'](?=[\w.-]+:\d)|reverse_proxy\s+(?=\w))([\w.-]+)(?::(\d+))?/g;
