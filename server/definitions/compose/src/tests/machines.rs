//! The names of instances, and what keeps a service on a machine.

use super::*;

fn new(text: &str) -> Translation {
    with(text, &[], |it| it.knows_services = true)
}

#[test]
fn a_service_is_named_as_by_compose_and_keeps_the_spelling_of_its_first_deploy() {
    let text = "name: My_Shop\nservices: {web_1: {image: i}, mq: {image: i, hostname: rabbit}}";
    let first = new(text);
    let web = json!({"name": "my_shop-web_1", "project": "my_shop", "service": "web_1"});
    assert_eq!(first.json("web-1")["service"]["identity"], web);
    assert_eq!(first.json("mq")["service"]["identity"]["hostname"], "rabbit");
    assert!(first.parameters("mq", "hostname").is_empty());
    let second = with(text, &[], |input| {
        input.group = PathId::parse("/my-shop").ok();
        input.deployed.insert("mq".to_owned(), first.json("mq").clone());
    });
    assert_eq!(second.json("web-1")["service"]["identity"], web);
    assert_eq!(of(text).parameters("mq", "hostname"), ["rabbit"]);
}
