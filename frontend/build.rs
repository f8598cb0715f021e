//! Keeps the relocations, from which the bundler learns what each part of the program refers to.

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    if std::env::var("CARGO_CFG_TARGET_FAMILY").as_deref() == Ok("wasm") {
        println!("cargo::rustc-link-arg=--emit-relocs");
    }
}
