;; Inner products of quantized vectors, with SIMD, sixteen components at a time. `kernel.test.ts` compiles
;; this file to `kernel-code.ts`.
(module
  (import "arena" "memory" (memory 1 65536))

  ;; The inner product of two rows of 8-bit numbers from -127 to 127. $bytes is a multiple of 16, and not 0.
  (func $dot (param $a i32) (param $b i32) (param $bytes i32) (result i32)
    (local $sum v128) (local $end i32)
    (local.set $end (i32.add (local.get $a) (local.get $bytes)))
    (loop $next
      (local.set $sum
        (i32x4.add
          (local.get $sum)
          (i32x4.add
            (i32x4.dot_i16x8_s (v128.load8x8_s (local.get $a)) (v128.load8x8_s (local.get $b)))
            (i32x4.dot_i16x8_s
              (v128.load8x8_s offset=8 (local.get $a))
              (v128.load8x8_s offset=8 (local.get $b))))))
      (local.set $b (i32.add (local.get $b) (i32.const 16)))
      (br_if $next
        (i32.ne
          (local.tee $a (i32.add (local.get $a) (i32.const 16)))
          (local.get $end))))
    (i32.add
      (i32.add (i32x4.extract_lane 0 (local.get $sum)) (i32x4.extract_lane 1 (local.get $sum)))
      (i32.add (i32x4.extract_lane 2 (local.get $sum)) (i32x4.extract_lane 3 (local.get $sum)))))

  ;; Compares $target with $count rows, whose addresses stand at $rows; the products go to $products.
  (func (export "compare")
    (param $target i32) (param $bytes i32) (param $rows i32) (param $count i32) (param $products i32)
    (local $end i32) (local $at i32) (local $row i32)
    (local.set $end (i32.add (local.get $rows) (i32.shl (local.get $count) (i32.const 2))))
    ;; WebAssembly has no prefetch. Touching both ends of every row first lets their cache misses overlap.
    (local.set $at (local.get $rows))
    (loop $touch
      (local.set $row (i32.load (local.get $at)))
      (i32.store
        (local.get $products)
        (i32.add
          (i32.load (local.get $row))
          (i32.load (i32.add (local.get $row) (i32.sub (local.get $bytes) (i32.const 4))))))
      (br_if $touch
        (i32.ne (local.tee $at (i32.add (local.get $at) (i32.const 4))) (local.get $end))))
    (loop $next
      (i32.store
        (local.get $products)
        (call $dot (i32.load (local.get $rows)) (local.get $target) (local.get $bytes)))
      (local.set $products (i32.add (local.get $products) (i32.const 4)))
      (br_if $next
        (i32.ne
          (local.tee $rows (i32.add (local.get $rows) (i32.const 4)))
          (local.get $end))))))
