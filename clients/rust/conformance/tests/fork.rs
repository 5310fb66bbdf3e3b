//! A separate test binary, so that no other test holds a lock during the fork.
#![cfg(unix)]

use themisdb::{ErrorCode, ThemisClient};

unsafe extern "C" {
    fn fork() -> i32;
    fn waitpid(process: i32, status: *mut i32, options: i32) -> i32;
    safe fn _exit(status: i32) -> !;
}

#[test]
fn a_forked_process_is_told_to_make_a_client_of_its_own() {
    let Ok(url) = std::env::var("THEMIS_URL") else { return };
    let ask = |client: &ThemisClient| {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(client.collections()).err().map(|error| error.code())
    };
    let client = ThemisClient::new(&url).unwrap();
    // SAFETY: the only other thread waits for the end of this test.
    let child = unsafe { fork() };
    if child == 0 {
        let errors = (ask(&client), ask(&ThemisClient::new(&url).unwrap()));
        _exit(i32::from(errors != (Some(ErrorCode::BadRequest), None)));
    }
    let mut status = -1;
    // SAFETY: `status` outlives the call.
    unsafe { waitpid(child, &raw mut status, 0) };
    assert_eq!((status, ask(&client)), (0, None));
}
