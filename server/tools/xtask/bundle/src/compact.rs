//! Rewrites a WebAssembly module so that it compresses better. What it does is unchanged.
//!
//! Names go, and so does the padding that the linker gives to every number it may change. Functions are sorted by their
//! code, which puts the copies of a generic function side by side.

use std::convert::Infallible;

use anyhow::Result;
use wasm_encoder::{
    CodeSection, FunctionSection, Module,
    reencode::{Error, Reencode},
};
use wasmparser::{
    CodeSectionReader, CustomSectionReader, FunctionSectionReader, Parser, Payload, TypeRef,
};

pub(crate) fn compact(code: &[u8]) -> Result<Vec<u8>> {
    let (mut imported, mut bodies) = (0, Vec::new());
    for payload in Parser::new(0).parse_all(code) {
        match payload? {
            Payload::ImportSection(imports) => {
                for import in imports.into_imports() {
                    imported += u32::from(matches!(import?.ty, TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(body.as_bytes()),
            _ => {}
        }
    }
    let mut order = Vec::from_iter(0..bodies.len());
    order.sort_by_key(|at| bodies[*at]);
    let mut numbers = Vec::from_iter((0..).take(imported as usize + order.len()));
    for (number, at) in (imported..).zip(&order) {
        numbers[imported as usize + at] = number;
    }
    let mut module = Module::new();
    Sorted { order, numbers }.parse_core_module(&mut module, Parser::new(0), code)?;
    Ok(module.finish())
}

struct Sorted {
    /// The former positions of the module's own functions.
    order: Vec<usize>,
    /// The new number of each function, imports included.
    numbers: Vec<u32>,
}

impl Reencode for Sorted {
    type Error = Infallible;

    fn function_index(&mut self, function: u32) -> Result<u32, Error> {
        Ok(self.numbers[function as usize])
    }

    fn parse_function_section(
        &mut self,
        out: &mut FunctionSection,
        section: FunctionSectionReader<'_>,
    ) -> Result<(), Error> {
        let types = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        for at in &self.order {
            out.function(types[*at]);
        }
        Ok(())
    }

    fn parse_code_section(
        &mut self,
        out: &mut CodeSection,
        section: CodeSectionReader<'_>,
    ) -> Result<(), Error> {
        let bodies = section.into_iter().collect::<Result<Vec<_>, _>>()?;
        self.order
            .clone()
            .into_iter()
            .try_for_each(|at| self.parse_function_body(out, bodies[at].clone()))
    }

    fn parse_custom_section(
        &mut self,
        _: &mut Module,
        _: CustomSectionReader<'_>,
    ) -> Result<(), Error> {
        Ok(())
    }
}
