//! Logins with CRAM-MD5, beside real accounts.

use futures_util::FutureExt as _;

use super::*;

fn check(master: &Master) -> SchedulerCheck {
    let principals = Credentials::parse("spark secret\nann secret").unwrap();
    SchedulerCheck::new(Rules { principals, ..Rules::default() }, Some(master.accounts.clone()))
}

fn log_in(check: &SchedulerCheck, name: &str, password: &str) -> Result<Identity, Denied> {
    let challenge = Challenge::random();
    let signature = Challenge::signature(challenge.as_str().as_bytes(), password);
    check.verify(challenge, format!("{name} {signature}").as_bytes(), [127, 0, 0, 1].into())
}

#[test]
fn the_signature_is_that_of_the_example_in_rfc_2195() {
    let challenge = b"<1896.697170952@postoffice.reston.mci.net>";
    let signature = Challenge::signature(challenge, "tanstaaftanstaaf");
    assert_eq!(signature, "b913a602c7eda7a495b4e6e7334d3890");
}

#[tokio::test]
async fn the_first_account_shuts_out_schedulers_without_credentials() {
    let master = Master::start(Rules::default()).await;
    let (check, spark) = (check(&master), Identity::Principal("spark".to_owned()));
    assert_eq!(log_in(&check, "spark", "wrong"), Ok(Identity::Anonymous));
    assert!(check.admit(Identity::Anonymous, Trust::Neighbour).is_ok());
    assert!(check.admit(Identity::Anonymous, Trust::Stranger).is_err());
    assert!(check.revoked(&Identity::Anonymous).now_or_never().is_none());

    assert_eq!(master.add("ann", "operator").await, 201);
    check.revoked(&Identity::Anonymous).await;
    assert_eq!(check.admit(Identity::Anonymous, Trust::Neighbour).unwrap_err(), Denied::Missing);
    assert_eq!(log_in(&check, "spark", "secret"), Ok(spark.clone()));
    assert!(check.revoked(&spark).now_or_never().is_none());
    let ann = Identity::Principal("ann".to_owned());
    assert!(
        check.revoked(&ann).now_or_never().is_some() && check.admit(ann, Trust::Neighbour).is_err()
    );
    for (name, password) in [("spark", "wrong"), ("ann", "secret"), ("ann", PASSWORD), ("", "")] {
        assert_eq!(log_in(&check, name, password), Err(Denied::Wrong), "{name}");
    }
}

#[tokio::test]
async fn a_response_fits_one_challenge_and_guessing_is_throttled() {
    let check = check(&Master::with_users().await);
    let overheard = Challenge::signature(Challenge::random().as_str().as_bytes(), "secret");
    let response = format!("spark {overheard}");
    let replayed = check.verify(Challenge::random(), response.as_bytes(), [127, 0, 0, 2].into());
    assert_eq!(replayed, Err(Denied::Wrong));
    (0..20).for_each(|_| assert!(log_in(&check, "spark", "secret").is_ok()));
    (0..10).for_each(|_| assert_eq!(log_in(&check, "spark", "guess"), Err(Denied::Wrong)));
    assert_eq!(log_in(&check, "spark", "secret"), Err(Denied::Throttled));
}
