FROM postgres:17
COPY --from=busybox:musl /bin/busybox /usr/local/bin/
COPY index.cgi /site/cgi-bin/
USER www-data
STOPSIGNAL SIGKILL
CMD ["busybox", "httpd", "-f", "-vv", "-p", "8000", "-h", "/site"]
