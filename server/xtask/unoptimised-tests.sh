#!/bin/sh
# Wraps rustc for `cargo xtask test`. The core crates are optimised for the simulation. Cargo would optimise their own
# test programs too, which takes much longer than running them, and has no setting to prevent that.
case "$CARGO_PKG_NAME: $* " in
    sim:*) exec "$@" ;;
    *" --test "*) exec "$@" -C opt-level=0 ;;
    *) exec "$@" ;;
esac
