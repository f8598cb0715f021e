//! The serde attributes that make the prost messages use the Mesos JSON format.
//!
//! Each field gets a shape (`Required`, `Optional`, `Repeated`, `Mapped`) combined with a codec (`Text`, `Number`,
//! `Flag`, `Base64`, `Name`, `Object`), both from `proto::json`. In addition, each package's enums are registered under
//! their proto names. If an optional field has a default in the schema, it gets a serialiser that emits the default
//! when the field is unset.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use anyhow::{Context, Result, bail};
use heck::{ToSnakeCase, ToUpperCamelCase};
use prost_build::Config;
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{
    DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto,
};

/// Optional fields whose default value is left out of the output when the field is unset, because the schema marks
/// these fields as deprecated.
const SILENT_DEFAULTS: [&str; 2] = [".mesos.v1.FrameworkInfo.role", ".mesos.v1.Resource.role"];

/// Lists that are written as `[]` when they are empty, as in Mesos; all other empty lists are left out.
const ALWAYS_WRITTEN: [&str; 8] = [
    ".mesos.v1.master.Response.GetAgents.agents",
    ".mesos.v1.master.Response.GetAgents.recovered_agents",
    ".mesos.v1.master.Response.GetExecutors.executors",
    ".mesos.v1.master.Response.GetFrameworks.frameworks",
    ".mesos.v1.master.Response.GetFrameworks.completed_frameworks",
    ".mesos.v1.master.Response.GetTasks.tasks",
    ".mesos.v1.master.Response.GetTasks.unreachable_tasks",
    ".mesos.v1.master.Response.GetTasks.completed_tasks",
];

/// Adds Rust attributes to `config` for the types in these `.proto` files. Returns the extra code to append to each
/// package's generated code.
pub(crate) fn add<'a>(
    config: &mut Config,
    files: impl Iterator<Item = &'a FileDescriptorProto>,
) -> Result<BTreeMap<String, String>> {
    let mut additions = BTreeMap::new();
    for file in files {
        let mut package = Package { config, name: file.package(), enums: vec![], writers: vec![] };
        let scope = format!(".{}", file.package());
        for declared in &file.enum_type {
            package.enumeration(&scope, declared);
        }
        for message in &file.message_type {
            package.message(&scope, message)?;
        }
        additions.insert(file.package().to_owned(), package.into_code());
    }
    Ok(additions)
}

struct Package<'a> {
    config: &'a mut Config,
    name: &'a str,
    /// Rust paths of the package's enums.
    enums: Vec<String>,
    /// Functions that write a field or its default.
    writers: Vec<String>,
}

impl Package<'_> {
    fn enumeration(&mut self, scope: &str, declared: &EnumDescriptorProto) {
        let path = rust_path(&format!("{scope}.{}", declared.name()));
        let module = format!("crate::{}::", self.name.replace('.', "::"));
        self.enums.push(path.strip_prefix(&module).unwrap_or(&path).to_owned());
    }

    fn message(&mut self, scope: &str, message: &DescriptorProto) -> Result<()> {
        let path = format!("{scope}.{}", message.name());
        if message.options.as_ref().is_some_and(|options| options.map_entry()) {
            return Ok(());
        }
        self.config
            .message_attribute(exactly(&path), "#[derive(serde::Serialize, serde::Deserialize)]");
        for declared in &message.enum_type {
            self.enumeration(&path, declared);
        }
        for nested in &message.nested_type {
            self.message(&path, nested)?;
        }
        for (index, oneof) in message.oneof_decl.iter().enumerate() {
            let choice = format!("{path}.{}", oneof.name());
            self.config.field_attribute(exactly(&choice), "#[serde(flatten)]");
            self.config.enum_attribute(
                exactly(&choice),
                "#[derive(serde::Serialize, serde::Deserialize)]\n\
                 #[serde(rename_all = \"snake_case\")]",
            );
            for field in &message.field {
                if field.oneof_index == i32::try_from(index).ok() {
                    let with =
                        format!("#[serde(with = \"{}\")]", shape("Required", &codec(field)?));
                    let path = format!("{choice}.{}", field.name());
                    self.config.field_attribute(exactly(&path), with);
                }
            }
        }
        for field in message.field.iter().filter(|field| field.oneof_index.is_none()) {
            let attribute = self.field(&path, message, field)?;
            let path = format!("{path}.{}", field.name());
            self.config.field_attribute(exactly(&path), attribute);
        }
        Ok(())
    }

    /// Builds the `#[serde(...)]` attribute for a field that does not belong to a `oneof`.
    fn field(
        &mut self,
        scope: &str,
        message: &DescriptorProto,
        field: &FieldDescriptorProto,
    ) -> Result<String> {
        let path = format!("{scope}.{}", field.name());
        let arguments = match field.label() {
            Label::Required => format!("with = \"{}\"", shape("Required", &codec(field)?)),
            Label::Repeated if ALWAYS_WRITTEN.contains(&path.as_str()) => {
                format!("default, with = \"{}\"", shape("Repeated", &codec(field)?))
            }
            Label::Repeated => match map_value(message, field)? {
                Some(value) => format!(
                    "default, skip_serializing_if = \"std::collections::BTreeMap::is_empty\", \
                     with = \"{}\"",
                    shape("Mapped", &codec(value)?)
                ),
                None => format!(
                    "default, skip_serializing_if = \"Vec::is_empty\", with = \"{}\"",
                    shape("Repeated", &codec(field)?)
                ),
            },
            Label::Optional
                if field.default_value.is_some() && !SILENT_DEFAULTS.contains(&path.as_str()) =>
            {
                let writer = self.writer(scope, field)?;
                format!(
                    "default, serialize_with = \"{writer}\", deserialize_with = \"{}::deserialize\"",
                    shape("Optional", &codec(field)?)
                )
            }
            Label::Optional => {
                let skip = match field.r#type() {
                    Type::Enum => {
                        format!("crate::json::nameless::<{}>", rust_path(field.type_name()))
                    }
                    _ => "Option::is_none".to_owned(),
                };
                format!(
                    "default, skip_serializing_if = \"{skip}\", with = \"{}\"",
                    shape("Optional", &codec(field)?)
                )
            }
        };
        Ok(format!("#[serde({arguments})]"))
    }

    /// Generates a function that serialises this field, using the field's default value if it is unset. Returns the
    /// function's path.
    fn writer(&mut self, scope: &str, field: &FieldDescriptorProto) -> Result<String> {
        let message = scope
            .strip_prefix(&format!(".{}.", self.name))
            .context("the message belongs to another package")?;
        let name = format!("{}_{}", message.replace('.', "_").to_snake_case(), field.name());
        let default = field.default_value();
        let (rust, value) = match field.r#type() {
            Type::Double => ("f64", format!("{:?}", default.parse::<f64>()?)),
            Type::Int32 => ("i32", default.to_owned()),
            Type::Uint32 => ("u32", default.to_owned()),
            Type::Bool => ("bool", default.to_owned()),
            Type::Enum => {
                let path = rust_path(field.type_name());
                let declared = path.rsplit("::").next().unwrap_or_default();
                let variant = default.to_upper_camel_case();
                let variant = variant.strip_prefix(declared).unwrap_or(&variant);
                ("i32", format!("{path}::{variant} as i32"))
            }
            other => bail!("no default for a field of type {other:?}: `{scope}.{}`", field.name()),
        };
        let codec = codec(field)?;
        self.writers.push(format!(
            "pub(crate) fn {name}<S: serde::Serializer>(value: &Option<{rust}>, serializer: S) \
             -> Result<S::Ok, S::Error> {{ \
                 <{codec} as crate::json::Codec>::write(&value.unwrap_or({value}), serializer) \
             }}\n"
        ));
        Ok(format!("{}::defaults::{name}", module_path(self.name)))
    }

    fn into_code(self) -> String {
        let mut code = String::new();
        if !self.enums.is_empty() {
            let _ = writeln!(code, "\ncrate::json::named!({});", self.enums.join(", "));
        }
        if !self.writers.is_empty() {
            let _ = writeln!(
                code,
                "\n/// Serialisers for optional fields that have a default. Each writes the default if its \
                 field is unset.\npub(crate) mod defaults {{\n{}}}",
                self.writers.concat()
            );
        }
        code
    }
}

/// Returns a prost path pattern that matches only this item. The leading dot is removed, because a pattern that starts
/// with a dot would also match all nested items.
fn exactly(path: &str) -> &str {
    path.strip_prefix('.').unwrap_or(path)
}

fn shape(shape: &str, codec: &str) -> String {
    format!("crate::json::{shape}::<{codec}>")
}

fn codec(field: &FieldDescriptorProto) -> Result<String> {
    let codec = match field.r#type() {
        Type::String => "Text".to_owned(),
        Type::Double => "Number<f64>".to_owned(),
        Type::Int32 => "Number<i32>".to_owned(),
        Type::Int64 => "Number<i64>".to_owned(),
        Type::Uint32 => "Number<u32>".to_owned(),
        Type::Uint64 => "Number<u64>".to_owned(),
        Type::Bool => "Flag".to_owned(),
        Type::Bytes => "Base64".to_owned(),
        Type::Enum => format!("Name<{}>", rust_path(field.type_name())),
        Type::Message => "Object<_>".to_owned(),
        other => bail!("no codec for type {other:?} of `{}`", field.name()),
    };
    Ok(format!("crate::json::{codec}"))
}

/// The value field of a map's entry type, if this field is a map.
fn map_value<'a>(
    message: &'a DescriptorProto,
    field: &FieldDescriptorProto,
) -> Result<Option<&'a FieldDescriptorProto>> {
    let name = field.type_name().rsplit('.').next().unwrap_or_default();
    let entry = message.nested_type.iter().find(|nested| {
        nested.name() == name && nested.options.as_ref().is_some_and(|options| options.map_entry())
    });
    entry
        .map(|entry| entry.field.iter().find(|field| field.name() == "value").context("no value"))
        .transpose()
}

/// Converts `.mesos.v1.TaskStatus.Source` to `crate::mesos::v1::task_status::Source`.
fn rust_path(proto: &str) -> String {
    let (scope, name) = proto.rsplit_once('.').expect("a full name has a dot");
    let modules = scope.split('.').filter(|part| !part.is_empty()).map(ToSnakeCase::to_snake_case);
    format!("crate::{}::{}", modules.collect::<Vec<_>>().join("::"), name.to_upper_camel_case())
}

/// The Rust module that holds a protobuf package's generated code. The code for `mesos.v1` goes into a submodule,
/// `messages`, whose items are re-exported.
fn module_path(package: &str) -> String {
    let path = format!("crate::{}", package.replace('.', "::"));
    if package == "mesos.v1" { format!("{path}::messages") } else { path }
}
