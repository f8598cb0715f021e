psql -c "insert into ticks values ('${EKIDEN_RUN_DUE:-once}') on conflict do nothing"
psql -Atc "select due from ticks order by due" > /pages/next
mv /pages/next /pages/index.html
