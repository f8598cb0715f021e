//! Up to 0.32.0, the Database dialog made ordinary apps. This gives each stored version of them `service.database`.

use serde_json::Value;

/// For each of the dialog's engines: the path of its data, and the variable with its password.
const ENGINES: [(&str, &str, &str); 3] = [
    ("postgres", "/var/lib/postgresql/data", "POSTGRES_PASSWORD"),
    ("mysql", "/var/lib/mysql", "MYSQL_PASSWORD"),
    ("redis", "/data", "REDISCLI_AUTH"),
];

/// The new JSON of an app, if it has to change.
pub(crate) fn declare(json: &str) -> serde_json::Result<Option<String>> {
    // Parsing every version of 10,000 apps would hold up the first leader.
    if !ENGINES.iter().any(|(_, _, variable)| json.contains(variable)) {
        return Ok(None);
    }
    let mut app: Value = serde_json::from_str(json)?;
    let Some(engine) = engine_of(&app).filter(|_| app["service"]["database"].is_null()) else {
        return Ok(None);
    };
    app["service"]["database"] = engine.into();
    Ok(Some(app.to_string()))
}

/// The dialog named the volume and the password's secret after the app. The image was the user's choice.
fn engine_of(app: &Value) -> Option<&'static str> {
    let id = app["id"].as_str().filter(|_| app["service"]["dockerDefaults"] == true)?;
    let volume = format!("volume:{}-data", id.rsplit('/').next()?);
    let mut mounts = app["container"]["volumes"].as_array()?.iter();
    let mount = mounts.find(|mount| mount["hostPath"] == volume)?;
    let is_engine = |(_, data, variable): &(&str, &str, &str)| {
        let secret = app["env"][variable]["secret"].as_str().unwrap_or_default();
        mount["containerPath"] == *data
            && app["secrets"][secret]["source"] == format!("{id}-password")
    };
    ENGINES.into_iter().find(is_engine).map(|(engine, ..)| engine)
}
