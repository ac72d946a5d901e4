FROM debian:trixie-slim
RUN apt-get update \
 && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
      apache2 libapache2-mod-php wordpress wordpress-theme-twentytwentyfive
RUN rm -r /var/www/html \
 && cp -rL /usr/share/wordpress /var/www/html \
 && cp -rL --update=none /var/lib/wordpress/wp-content /var/www/html/ \
 && rm -f /var/www/html/.htaccess \
 && install -d -o www-data /var/www/html/wp-content/uploads \
 && ln -sf /dev/stdout /var/log/apache2/access.log \
 && ln -sf /dev/stderr /var/log/apache2/error.log
COPY wp-config.php version /var/www/html/
# As in the official image, Apache stops gracefully.
STOPSIGNAL SIGWINCH
CMD ["bash", "-c", ". /etc/apache2/envvars; mkdir -p $APACHE_RUN_DIR; rm -f $APACHE_PID_FILE; exec apache2 -DFOREGROUND"]
