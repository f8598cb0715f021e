#!/bin/sh -e
[ "$QUERY_STRING" != health ] || exec printf 'Content-Type: text/plain\r\n\r\nok\n'
export PGPASSWORD="$(cat /run/secrets/db-password)"
if [ "$REQUEST_METHOD" = POST ]; then
    message=$(busybox httpd -d "$(head -c "$CONTENT_LENGTH" | cut -d= -f2-)")
    echo "insert into entries (message) values (:'message')" | psql -q -v message="$message"
fi
entries=$(psql --html -tc 'select message from entries order by id')
printf 'Content-Type: text/html; charset=utf-8\r\n\r\n'
echo '<h1>Guestbook</h1><form method="post"><input name="message"> <button>Sign</button></form>'
printf '%s\n' "$entries"
